import type { Deployment } from './deployment.ts';
import type { Output } from './output.ts';
import type { Shop } from './shop/shop.ts';
import type { Violations } from './violations.ts';

/** What events and checks work on. */
export interface Scene {
  readonly deployment: Deployment;
  readonly shop: Shop;
  readonly violations: Violations;
  readonly output: Output;
}
