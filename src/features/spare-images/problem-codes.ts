export {};

declare module '../../model/status/problem-codes.js' {
  interface ProblemCodes {
    // Built images: reference/images.md
    /**
     * An image that no registry provides cannot get its spare copies, so a prune or the loss of a node could remove its last copy.
     * @fix Free disk space on the node that the problem names, or upgrade that node. Shoal keeps trying.
     */
    'image-spares-missing': 'problem';
  }
}
