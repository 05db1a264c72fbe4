-- The part that all scripts for wrk share: each thread gets a number and one of the PORTS, and the result is printed as one line.
local ports = {}
for port in string.gmatch(os.getenv("PORTS"), "%d+") do ports[#ports + 1] = port end

local count = 0
function setup(thread)
  thread.addr = wrk.lookup("127.0.0.1", ports[count % #ports + 1])[1]
  thread:set("thread_number", count)
  count = count + 1
end

function done(summary, latency)
  local errors = summary.errors
  io.write(string.format('RESULT {"requests":%d,"seconds":%.3f,"p50":%.3f,"p99":%.3f,"errors":%d}\n',
    summary.requests, summary.duration / 1e6, latency:percentile(50) / 1000, latency:percentile(99) / 1000,
    errors.connect + errors.read + errors.write + errors.status + errors.timeout))
end
