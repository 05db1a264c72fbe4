/**
 * Makes an installation without a lockfile resolve the same versions in every run. The AWS SDK publishes packages that need each other
 * almost daily, and a registry or cache that has only some of them fails the installation. Raise the date when a dependency is newer.
 */
export const SETTLED_VERSIONS = '--before=2026-12-20';
