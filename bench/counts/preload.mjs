// `--counts` loads this into each node. At SIGUSR2, it prints what the main thread has sent to its peers and has allocated so far.
import { GCProfiler, getHeapStatistics } from 'node:v8';
import { isMainThread } from 'node:worker_threads';

const sent = { frames: 0, frameBytes: 0 };

/** A frame begins with the magic number of wire/frame.ts, and is given to its socket in one piece. */
function count(chunk) {
  if (chunk[0] !== 0xf1 || chunk[1] !== 0x07) return;
  sent.frames++;
  sent.frameBytes += chunk.length;
}

function watchSockets() {
  const { prototype } = process.binding('tcp_wrap').TCP;
  const { writeBuffer, writev } = prototype;
  prototype.writeBuffer = function (request, chunk) {
    count(chunk);
    return writeBuffer.call(this, request, chunk);
  };
  prototype.writev = function (request, chunks, areBuffers) {
    for (const chunk of chunks) count(chunk);
    return writev.call(this, request, chunks, areBuffers);
  };
}

/** Everything that was allocated on the heap is either still there or was freed by a collection. */
function reportAtSignal() {
  const profiler = new GCProfiler();
  let freed = 0;
  profiler.start();
  process.on('SIGUSR2', () => {
    const used = getHeapStatistics().used_heap_size;
    for (const { beforeGC, afterGC } of profiler.stop().statistics)
      freed += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize;
    profiler.start();
    process.stdout.write(`COUNTS ${JSON.stringify({ ...sent, allocated: freed + used })}\n`);
  });
}

if (isMainThread) {
  watchSockets();
  reportAtSignal();
}
