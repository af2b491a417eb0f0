import assert from 'node:assert/strict';
import { type ImageOrigin, type OriginFields, originOf } from '../../../../src/model/service/image-origin.js';

const RepoDigests = ['app@sha256:1'];
const containerd = { RepoDigests, Descriptor: {}, Metadata: { LastTagTime: '2026-01-01T00:00:00Z' } };
const Pull = [{ Repository: 'docker.io/library/app' }];

const images: [what: string, image: OriginFields, apiVersion: string, origin: ImageOrigin][] = [
  ['without a digest', { RepoDigests: [] }, '1.41', 'local'],
  ['tagged from another repository', { RepoDigests: ['example.com:5000/app@sha256:1'] }, '1.41', 'local'],
  ['with a digest', { RepoDigests, Metadata: { LastTagTime: '0001-01-01T00:00:00Z' } }, '1.41', 'pulled'],
  ['with a digest, and tagged', { RepoDigests, Metadata: containerd.Metadata }, '1.41', 'pushed'],
  ['in containerd, before there were identities', containerd, '1.52', 'unknown'],
  ['in containerd, without an identity', containerd, '1.53', 'local'],
  ['in containerd, built', { ...containerd, Identity: { Build: [{}] } }, '1.55', 'local'],
  ['in containerd, pulled', { ...containerd, Identity: { Pull } }, '1.55', 'pulled'],
  ['in containerd, built and pushed', { ...containerd, Identity: { Pull, Build: [{}] } }, '1.55', 'pushed'],
  [
    'in containerd, pulled under another name',
    { ...containerd, Identity: { Pull: [{ Repository: 'docker.io/library/nginx' }] } },
    '1.55',
    'local',
  ],
];

describe('the origin of an image', () => {
  for (const [what, image, apiVersion, origin] of images)
    it(`${what} is ${origin}`, async () =>
      assert.equal(await originOf('app:1', image, async () => apiVersion), origin));
});
