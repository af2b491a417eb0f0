import type { Platform } from '../types.js';

/** Other names of the same architecture, as kernels and image manifests write it. */
const architectures: Readonly<Record<string, string>> = {
  x86_64: 'amd64',
  'x86-64': 'amd64',
  aarch64: 'arm64',
  armhf: 'arm',
  armel: 'arm',
  i386: '386',
  i686: '386',
};

export function architectureOf(name: string): string {
  const lower = name.toLowerCase();
  return Object.hasOwn(architectures, lower) ? architectures[lower]! : lower;
}

/** Whether a platform is the one that is required, whose empty parts match any. */
export function isPlatform(actual: Platform | null, required: Platform): boolean {
  if (required.OS !== '' && required.OS.toLowerCase() !== (actual?.OS ?? '').toLowerCase()) return false;
  return (
    required.Architecture === '' || architectureOf(required.Architecture) === architectureOf(actual?.Architecture ?? '')
  );
}

/** What a node must be to run an image. Images only state `arm`, nodes the exact variant, so that no node would match. */
export function requiredPlatform(OS: string, Architecture: string): { OS: string; Architecture?: string } {
  return ['arm', ''].includes(Architecture.toLowerCase()) ? { OS } : { Architecture, OS };
}
