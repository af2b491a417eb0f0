import type { HttpHeaders, HttpStep } from '../../../../model/types.js';
import { below, listOf, meansTrue, type Options } from '../options.js';
import { patternOf } from '../patterns.js';
import { type Kind, redirectStep } from './kind.js';

/** The options of `headers` that are the value of a header. */
const valueHeaders = {
  customframeoptionsvalue: 'x-frame-options',
  custombrowserxssvalue: 'x-xss-protection',
  contentsecuritypolicy: 'content-security-policy',
  contentsecuritypolicyreportonly: 'content-security-policy-report-only',
  publickey: 'public-key-pins',
  referrerpolicy: 'referrer-policy',
  permissionspolicy: 'permissions-policy',
  featurepolicy: 'feature-policy',
};
const switchedHeaders = {
  framedeny: ['x-frame-options', 'DENY'],
  contenttypenosniff: ['x-content-type-options', 'nosniff'],
  browserxssfilter: ['x-xss-protection', '1; mode=block'],
} as const;

const known = [
  '(?:custom(?:request|response)|sslproxy)headers(?:\\..+)?',
  'sts(?:seconds|includesubdomains|preload)|forcestsheader',
  'ssl(?:redirect|temporaryredirect|host|forcehost)',
  'accesscontrol(?:allow(?:credentials|headers|methods|originlist(?:regex)?)|exposeheaders|maxage)|addvaryheader',
  'allowedhosts|hostsproxyheaders|isdevelopment',
  ...Object.keys({ ...valueHeaders, ...switchedHeaders }),
];

export const headers: Kind = {
  options: new RegExp(`^(?:${known.join('|')})$`),
  translate(options, { isSecure }) {
    const is = (name: string) => meansTrue(options.get(name));
    const Headers = headerChangesOf(options);
    const steps = corsStepsOf(options);
    if (typeof Headers === 'string') return Headers;
    if (typeof steps === 'string') return steps;
    steps.push({ Headers });
    if (is('isdevelopment')) return { steps };

    const Hosts = listOf(options, 'allowedhosts');
    const guards: HttpStep[] =
      Hosts.length > 0 ? [{ AllowedHosts: { Hosts, Headers: listOf(options, 'hostsproxyheaders') } }] : [];
    if (is('sslredirect') && !isSecure) {
      const host = options.get('sslhost');
      guards.push(
        redirectStep({
          IsPermanent: !is('ssltemporaryredirect'),
          ...(host && { Kind: 'origin', Target: `https://${host}` }),
        }),
      );
    }
    const hasOtherSign = [...below(options, 'sslproxyheaders').keys()].some((name) => name !== 'x-forwarded-proto');
    const note = "sslProxyHeaders is ignored: only a trusted proxy's X-Forwarded-Proto marks a request as HTTPS";
    return { steps: [...guards, ...steps], ...(hasOtherSign && { note }) };
  },
};

function headerChangesOf(given: Options): HttpHeaders | string {
  // Long policies are written as YAML blocks, whose line breaks Traefik sends as spaces.
  const options = new Map([...given].map(([name, value]) => [name, value.replace(/[\r\n]/g, ' ').trim()]));
  const is = (name: string) => meansTrue(options.get(name));
  const Request = Object.fromEntries(below(options, 'customrequestheaders'));
  const Response = Object.fromEntries(below(options, 'customresponseheaders'));
  const SecureResponse: Record<string, string> = {};
  for (const [option, [name, value]] of Object.entries(switchedHeaders)) if (is(option)) Response[name] = value;
  for (const [option, name] of Object.entries(valueHeaders))
    if (options.get(option)) Response[name] = options.get(option)!;
  if (Number(options.get('stsseconds')) > 0 && !is('isdevelopment')) {
    const flags = `${is('stsincludesubdomains') ? '; includeSubDomains' : ''}${is('stspreload') ? '; preload' : ''}`;
    (is('forcestsheader') ? Response : SecureResponse)['strict-transport-security'] =
      `max-age=${Number(options.get('stsseconds'))}${flags}`;
  }
  const wrong = [...Object.entries(Request), ...Object.entries(Response)].find(
    ([name, value]) =>
      !/^[\w!#$%&'*+.^`|~-]+$/.test(name) ||
      /(?!\t)\p{Cc}/u.test(value) ||
      /^(?:content-length|transfer-encoding)$/.test(name),
  );
  return wrong ? `cannot set the header ${wrong[0]}` : { Request, Response, SecureResponse };
}

function corsStepsOf(options: Options): HttpStep[] | string {
  const OriginPatterns = listOf(options, 'accesscontrolalloworiginlistregex').map((one) => patternOf(one) ?? '');
  const Cors = {
    Origins: listOf(options, 'accesscontrolalloworiginlist'),
    OriginPatterns,
    Methods: listOf(options, 'accesscontrolallowmethods'),
    Headers: listOf(options, 'accesscontrolallowheaders'),
    ExposedHeaders: listOf(options, 'accesscontrolexposeheaders'),
    AllowsCredentials: meansTrue(options.get('accesscontrolallowcredentials')),
    MaxAgeSeconds: Number(options.get('accesscontrolmaxage') ?? 0),
    AddsVary: meansTrue(options.get('addvaryheader')),
  };
  if (OriginPatterns.includes('')) return 'has an accessControlAllowOriginListRegex that is invalid or not supported';
  if (!Number.isSafeInteger(Cors.MaxAgeSeconds)) return 'needs a number of seconds as accessControlMaxAge';
  const isUsed = Object.values(Cors).some((value) => (Array.isArray(value) ? value.length > 0 : value));
  return isUsed ? [{ Cors }] : [];
}
