let defaultProxy: (target: URL) => URL | undefined = () => undefined;

/** For the whole process, like the environment that it follows, so that no caller can forget the proxy. */
export function setDefaultProxy(select: typeof defaultProxy): void {
  defaultProxy = select;
}

export const defaultProxyOf = (target: URL): URL | undefined => defaultProxy(target);
