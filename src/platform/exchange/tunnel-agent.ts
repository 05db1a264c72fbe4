import { Agent, type AgentOptions } from 'node:https';

/** A tunnel that is never opened would keep its place among the agent's connections. */
const CONNECT_MS_MAX = 30_000;

type Connect = Parameters<Agent['createConnection']>;

/** Reaches https hosts through tunnels of the proxy. */
export function tunnelAgent(proxy: URL, options: AgentOptions): Agent {
  class TunnelAgent extends Agent {
    override createConnection(...[target, done]: Connect): ReturnType<Agent['createConnection']> {
      return super.createConnection({ ...target, timeout: CONNECT_MS_MAX }, (error, socket) => {
        if (!error) return done?.(null, socket);
        const { message, code, statusCode } = error as Error & Record<string, unknown>;
        const reason = statusCode ? `it answers ${statusCode}` : message || code;
        done?.(new Error(`the proxy ${proxy.host} opens no tunnel: ${reason}`), socket);
      });
    }
  }
  return new TunnelAgent({ keepAlive: true, ...options, proxyEnv: { HTTPS_PROXY: proxy.href } });
}
