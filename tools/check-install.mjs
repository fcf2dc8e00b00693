/**
 * Stops `npm install --global git+…` with the commands that work, before the build fails for lack of its tools.
 *
 * npm 11 prepares a git dependency with a second `npm install`, which inherits `--global` (`#prepareDir` in pacote's
 * `git.js`). That one installs no build tools, and replaces the folder that the first one is filling. A package cannot
 * repair either.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';

const { npm_config_global: isGlobal, npm_config_location: location } = process.env;
const hasTools = existsSync(join(import.meta.dirname, '..', 'node_modules', 'typescript'));

if (!hasTools && (isGlobal === 'true' || location === 'global')) {
  console.error(`npm cannot build a package while it installs it globally. Pack it first:

  npm pack git+URL
  npm install --global --ignore-scripts ./quorate-${process.env.npm_package_version}.tgz

In a clone, run \`npm ci\` and \`npm pack\` instead of the first command.`);
  process.exitCode = 1;
}
