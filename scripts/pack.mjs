// npm run pack
//
// Writes the tarballs of this checkout, and prints the commands that install them.

import { packInto, root } from "./packing.js";

const count = packInto(root);
console.log(`Wrote ${count} packages to tarballs/, and all of them in one to deploy/millrace.tgz.

  npm install "${root}"/tarballs/*.tgz    # into a project
  npm install --global "${root}/deploy/millrace.tgz"    # the commands, for a machine`);
