export {};

declare module '../../model/status/problem-codes.js' {
  interface ProblemCodes {
    // Deployments from git: guide/git.md
    /**
     * The repository of a watched stack, or the registry of a base image, cannot be reached, so new commits are not deployed. The stack keeps running.
     * @fix Fix the cause that the message names. Shoal keeps trying; `shoal git redeploy STACK` tries at once.
     */
    'git-unreachable': 'problem';
    /**
     * The latest commit of a watched stack could not be built or deployed, or its release has failed. Shoal does not try it again.
     * @fix Read `shoal git logs STACK`, and push a fix. If the cause was not in the commit, run `shoal git redeploy STACK`.
     */
    'git-deployment-failed': 'problem';
    /**
     * The latest commit of a watched stack would lose data or protection, and waits for your decision.
     * @fix Push a commit that keeps it, or run `shoal git redeploy --accept-data-loss STACK`.
     */
    'git-deployment-blocked': 'problem';
    /**
     * The access token with which a stack was connected to its repository has expired or was removed.
     * @fix Run `shoal stack deploy --git` again with a valid token, or `shoal git rm STACK`.
     */
    'git-token-revoked': 'problem';
    /**
     * Services of a watched stack were changed outside git.
     * @fix Commit the change, or undo it with `shoal git redeploy STACK`.
     */
    'git-drift': 'notice';
    /**
     * New commits of a stack are not deployed, because watching is paused.
     * @fix Run `shoal git resume STACK`.
     */
    'git-paused': 'notice';
  }
}
