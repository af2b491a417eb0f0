import { shortImage } from '../wording.js';
import type { ClusterEvent } from './cluster-event.js';

type Author = { readonly [Field in 'Kind' | 'Name' | 'User']?: string | undefined };

/** `alice@manager1`, `token ci (alice)`. The user is the client's claim, so it never replaces what the daemon has verified. */
export function describeAuthor({ Kind, Name = '', User }: Author): string {
  if (Kind === 'socket') return User ? `${User}@${Name}` : Name;
  return `${Kind} ${Name}${User ? ` (${User})` : ''}`;
}

/** '' for what the cluster did by itself. */
export function authorOfEvent({ Actor }: ClusterEvent): string {
  const { 'actor.kind': Kind, 'actor.name': Name, 'actor.user': User } = Actor.Attributes;
  return Kind === undefined ? '' : describeAuthor({ Kind, Name, User });
}

/** Keeps the suffix `-dirty`. */
export const shortCommit = (commit = ''): string => commit.replace(/(?<=^[0-9a-f]{8})[0-9a-f]+/, '');

/** Attributes that are shown in another place, or by a name. */
const shownElsewhere = /^(?:name|message|git\.commit|actor\..*|.*\.(?:old|id))$/;
/** Changed fields that an attribute describes with their values. */
const attributeOfField: Readonly<Record<string, string>> = {
  Image: 'image',
  ImagePin: 'image',
  'Labels.com.docker.stack.image': 'image',
  Mode: 'replicas',
  Availability: 'availability',
  Role: 'role',
};

/** `replicas 1 -> 3, changed Env`; '' if the action says it all. */
export function describeDetails({ Actor: { Attributes }, changed = [] }: ClusterEvent): string {
  const parts = Object.entries(Attributes).flatMap(([key, value]) => {
    if (shownElsewhere.test(key) || value === '') return [];
    const name = key.replace(/\.(?:new|name)$/, '');
    if (name === 'updatestate') return value.replace(/^(?=paused|completed)/, 'update ').replace('_', ' ');
    const before = Attributes[`${name}.old`];
    return `${name} ${before ? describeTransition(before, value) : value}`;
  });
  const fields = changed
    .map((field) => field.replace(/^TaskTemplate\.(?:ContainerSpec\.(?!Labels))?/, ''))
    .filter((field) => Attributes[`${attributeOfField[field]}.new`] === undefined);
  return [...parts, ...(fields.length > 0 ? [`changed ${fields.join(', ')}`] : [])].join(', ');
}

/** Digests of images appear only where the names are the same. */
function describeTransition(before: string, after: string): string {
  const [was, is] = [shortImage(before), shortImage(after)];
  return was === is ? `${before} -> ${after}`.replace(/(?<=@sha256:\w{12})\w+/g, '') : `${was} -> ${is}`;
}
