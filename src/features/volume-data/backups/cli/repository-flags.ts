import { type FlagValues, textFlag } from '../../../../cli/base/command-line/flag.js';

const repositoryFlag = textFlag(
  'repository',
  "A restic repository: /folder, sftp:… or s3:… (default: that in the labels of the volume's service)",
);
const passwordFlag = textFlag('password-secret', 'The secret that has the password of --repository', {
  values: 'secret',
});
const credentialsFlag = textFlag('credentials-secret', 'The secret that has its credentials for SFTP or S3', {
  values: 'secret',
});

export const repositoryFlags = [repositoryFlag, passwordFlag, credentialsFlag];

/** For the body of a request. */
export const repositoryFields = (values: FlagValues) => ({
  Repository: values.get(repositoryFlag),
  PasswordSecret: values.get(passwordFlag),
  CredentialsSecret: values.get(credentialsFlag),
});
