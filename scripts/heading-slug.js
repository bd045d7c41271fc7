/**
 * @param {string} heading
 * @returns {string} the heading's anchor as GitHub forms it, so that one link works there and on the site
 */
export const slugOf = (heading) =>
  heading
    .trim()
    .toLowerCase()
    .replace(/[^\p{L}\p{N}_ -]/gu, "")
    .replaceAll(" ", "-");
