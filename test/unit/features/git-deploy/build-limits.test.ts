import assert from 'node:assert/strict';
import { limitBuild } from '../../../../src/features/git-deploy/program/build-limits.js';

describe('a build from git without the role admin', () => {
  const limited = async (dockerfile: string | undefined, build = {}) => {
    const plan = { key: 'web', tags: ['shop-web'], build, args: {}, dockerfile, inputs: new Map() };
    return (await limitBuild('shop', plan, async (image) => image === 'shop-base')).build;
  };

  it('pulls its images, so that it gets none of another stack', async () => {
    for (const text of ['FROM bank-web', 'ARG A=bank\nFROM $A-web', 'FROM node\nRUN <<END\nFROM users\nEND'])
      assert.equal((await limited(text)).pull, true, text);
    assert.equal((await limited('FROM node', { cache_from: ['bank-web'] })).cache_from, undefined);
  });

  it("uses the stack's local images if it names no others", async () => {
    const text = `# syntax=docker/dockerfile:1\r
FROM --platform=linux/amd64 shop-base AS Build
RUN --mount=type=cache,target=/cache \\
  # FROM node
  make
FROM scratch
COPY --from=build /a /a
COPY --from=0 /b /b`;
    assert.equal((await limited(text)).pull, undefined);
  });

  it('is refused if it may name other images beside a local one', async () => {
    for (const rest of [
      'FROM bank-web',
      'fr\\\nom bank-web',
      'FROM $IMAGE',
      'COPY --fr"om"=bank-web / /',
      'COPY --from=own / /',
      'RUN --mount=type=bind,From=bank-web,target=/b ls',
      'RUN <<END\nFROM shop-base AS bank-web\nEND\nFROM shop-base\nCOPY --from=bank-web / /',
    ])
      await assert.rejects(limited(`FROM shop-base AS own\n${rest}`), /uses the local image shop-base together/, rest);
  });

  it('is refused if its Dockerfile is remote, or is read by another frontend', async () => {
    await assert.rejects(limited(undefined, { context: 'https://example.test/code.git' }), /its context is remote/);
    await assert.rejects(limited('', { args: new Map([['BUILDKIT_SYNTAX', 'own']]) }), /frontend/);
    for (const text of ['#syntax = team/frontend', '#!/bin/sh\n// syntax=own', '{"syntax": "own"}'])
      await assert.rejects(limited(text), /frontend/, text);
  });
});
