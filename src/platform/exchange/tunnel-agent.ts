import type { Agent } from 'node:http';
import type { AgentOptions } from 'node:https';
import { lookup } from '../resolver/index.ts';
import { clearTimeout, setTimeout } from '../timers/index.ts';

/** A tunnel that is never opened would keep its place among the agent's connections. */
const CONNECT_MS_MAX = 30_000;

/** Reaches https hosts through tunnels of the proxy. */
export async function tunnelAgent(proxy: URL, options: AgentOptions): Promise<Agent> {
  const { HttpsProxyAgent } = await import('https-proxy-agent');
  type Connect = InstanceType<typeof HttpsProxyAgent>['connect'];
  const { ca, ...pooling } = options;
  class TunnelAgent extends HttpsProxyAgent<string> {
    override async connect(...[request, target]: Parameters<Connect>): ReturnType<Connect> {
      const late = new AbortController();
      const timer = setTimeout(() => late.abort(), CONNECT_MS_MAX).unref();
      let status = 0;
      request.once('proxyConnect', (answer: { statusCode: number }) => {
        status = answer.statusCode;
      });
      // The library opens its socket with these options before it first waits.
      Object.assign(this.connectOpts, { signal: late.signal });
      try {
        const socket = await super.connect(request, { ...target, ...(ca && { ca }) });
        // The library would pass the proxy's refusal on as the response of the host.
        if (status !== 200) throw new Error(`it answers ${status}`);
        return socket;
      } catch (error) {
        const { message, code } = error as NodeJS.ErrnoException;
        throw new Error(`the proxy ${proxy.host} opens no tunnel: ${message || code}`);
      } finally {
        clearTimeout(timer);
      }
    }
  }
  return new TunnelAgent(proxy, { keepAlive: true, lookup, ...pooling });
}
