import type { HttpRedirect, HttpStep } from '../../../model/types.js';
import { readPasswordLines } from '../routes/password-lines.js';
import { below, grouped, listOf, meansTrue, type Options, unknownOf } from './options.js';
import { patternOf } from './patterns.js';
import { isSubnet } from './rule.js';

/** What one middleware does: steps, or the names of a chain. A string says what is not understood. */
export type Middleware = { steps: HttpStep[]; chain?: string[]; note?: string } | string;

interface Kind {
  options: RegExp;
  translate(options: Options, isSecure: boolean): Middleware;
}

const only = (step: HttpStep): Middleware => ({ steps: [step] });

export const redirectStep = (redirect: Partial<HttpRedirect>): HttpStep => ({
  Redirect: { Kind: 'scheme', Target: 'https', Pattern: '', Port: 0, IsPermanent: false, ...redirect },
});

const allowList: Kind = {
  options: /^sourcerange$/,
  translate(options) {
    const Subnets = listOf(options, 'sourcerange');
    return Subnets.length > 0 && Subnets.every(isSubnet)
      ? only({ Allowed: { Subnets } })
      : 'needs addresses or subnets';
  },
};

/** The options of `headers` that are the value of a header. */
const valueHeaders = {
  customframeoptionsvalue: 'x-frame-options',
  custombrowserxssvalue: 'x-xss-protection',
  contentsecuritypolicy: 'content-security-policy',
  contentsecuritypolicyreportonly: 'content-security-policy-report-only',
  referrerpolicy: 'referrer-policy',
  permissionspolicy: 'permissions-policy',
  featurepolicy: 'feature-policy',
};
const switchedHeaders = {
  framedeny: ['x-frame-options', 'DENY'],
  contenttypenosniff: ['x-content-type-options', 'nosniff'],
  browserxssfilter: ['x-xss-protection', '1; mode=block'],
} as const;

const headers: Kind = {
  options: new RegExp(
    `^(?:custom(?:request|response)headers\\..+|sts(?:seconds|includesubdomains|preload)|forcestsheader|ssl(?:redirect|host)|${Object.keys({ ...valueHeaders, ...switchedHeaders }).join('|')})$`,
  ),
  translate(options, isSecure) {
    const is = (name: string) => meansTrue(options.get(name));
    const Request = Object.fromEntries(below(options, 'customrequestheaders'));
    const Response = Object.fromEntries(below(options, 'customresponseheaders'));
    const SecureResponse: Record<string, string> = {};
    for (const [option, [name, value]] of Object.entries(switchedHeaders)) if (is(option)) Response[name] = value;
    for (const [option, name] of Object.entries(valueHeaders))
      if (options.get(option)) Response[name] = options.get(option)!;
    if (Number(options.get('stsseconds')) > 0) {
      const flags = `${is('stsincludesubdomains') ? '; includeSubDomains' : ''}${is('stspreload') ? '; preload' : ''}`;
      (is('forcestsheader') ? Response : SecureResponse)['strict-transport-security'] =
        `max-age=${Number(options.get('stsseconds'))}${flags}`;
    }
    const wrong = [...Object.entries(Request), ...Object.entries(Response)].find(
      ([name, value]) =>
        !/^[\w!#$%&'*+.^`|~-]+$/.test(name) ||
        /[^\t -~]/.test(value) ||
        /^(?:content-length|transfer-encoding)$/.test(name),
    );
    if (wrong) return `cannot set the header ${wrong[0]}`;
    if (is('sslredirect') && !isSecure) {
      const host = options.get('sslhost');
      return only(redirectStep({ IsPermanent: true, ...(host && { Kind: 'origin', Target: `https://${host}` }) }));
    }
    return only({ Headers: { Request, Response, SecureResponse } });
  },
};

function pathChange(Kind: string, option: string, read = (value: string): string | undefined => value): Kind {
  return {
    options: new RegExp(`^(?:${option}|forceslash)$`),
    translate(options) {
      const Values = listOf(options, option).map(read);
      if (Values.length === 0 || Values.includes(undefined)) return `has a value of ${option} that is not understood`;
      return only({ Path: { Kind, Values: Values as string[] } });
    },
  };
}

const kinds = new Map<string, Kind>(
  Object.entries({
    basicauth: {
      options: /^(?:users|realm|removeheader|headerfield)$/,
      translate(options) {
        const lines = readPasswordLines(listOf(options, 'users').join('\n'));
        if ('problem' in lines) {
          return 'needs users with hashes of htpasswd (bcrypt, MD5 or SHA-1); in a Compose file each $ is written $$';
        }
        const Realm = options.get('realm') || 'traefik';
        const UserHeader = options.get('headerfield') ?? '';
        return only({
          Passwords: { Users: lines.users, Realm, RemovesHeader: meansTrue(options.get('removeheader')), UserHeader },
        });
      },
    },
    ipallowlist: allowList,
    ipwhitelist: allowList,
    redirectscheme: {
      options: /^(?:scheme|port|permanent)$/,
      translate(options) {
        const Target = options.get('scheme') ?? '';
        const port = Number(options.get('port') ?? 0);
        if (!/^https?$/.test(Target) || !Number.isInteger(port) || port < 0 || port > 65_535) {
          return 'needs the scheme http or https, and a valid port';
        }
        const Port = port === (Target === 'https' ? 443 : 80) ? 0 : port;
        return only(redirectStep({ Target, Port, IsPermanent: meansTrue(options.get('permanent')) }));
      },
    },
    redirectregex: {
      options: /^(?:regex|replacement|permanent)$/,
      translate(options) {
        const Pattern = patternOf(options.get('regex') ?? '');
        const Target = options.get('replacement');
        if (!Pattern || !Target) return 'has an expression that is not understood';
        return only(
          redirectStep({ Kind: 'pattern', Pattern, Target, IsPermanent: meansTrue(options.get('permanent')) }),
        );
      },
    },
    headers,
    stripprefix: pathChange('strip', 'prefixes'),
    stripprefixregex: pathChange('strip-pattern', 'regex', patternOf),
    addprefix: pathChange('add', 'prefix'),
    chain: { options: /^middlewares$/, translate: (options) => ({ steps: [], chain: listOf(options, 'middlewares') }) },
    // These two decide nothing about who gets which answer.
    compress: { options: /^/, translate: () => ({ steps: [], note: 'is left out: answers are not compressed' }) },
    retry: {
      options: /^(?:attempts|initialinterval)$/,
      translate: () => ({ steps: [], note: 'is left out: a request that reaches no task goes to another anyway' }),
    },
  } satisfies Record<string, Kind>),
);

export function middlewareOf(definition: Options, isSecure: boolean): Middleware {
  const [first, second] = grouped(definition);
  if (!first || second) return 'is of several kinds at once';
  const [name, options] = first;
  const kind = kinds.get(name);
  if (!kind) return `is of the kind ${name}, which is not understood`;
  const [unknown] = unknownOf(options, kind.options);
  if (unknown !== undefined) return `has the option ${name}.${unknown}, which is not understood`;
  return kind.translate(options, isSecure);
}
