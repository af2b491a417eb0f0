import type { ComponentChildren } from 'preact';
import { useEffect, useRef } from 'preact/hooks';

/** The frame of a page. `parents`: links to what the shown object belongs to. */
export function Page(props: {
  title: string;
  parents?: readonly { title: string; address: string }[];
  /** Beside the title: a state, buttons. */
  aside?: ComponentChildren;
  children: ComponentChildren;
}) {
  const heading = useRef<HTMLHeadingElement>(null);
  const { title, parents = [] } = props;
  useEffect(() => {
    document.title = `${title} – Shoal`;
  }, [title]);
  // A screen reader begins with the new page; on the first one the browser does that by itself.
  useEffect(() => {
    if (document.activeElement !== document.body || hasNavigated) heading.current?.focus({ preventScroll: true });
    hasNavigated = true;
  }, []);
  return (
    <>
      <header class="page-header">
        {parents.length > 0 && (
          <nav aria-label="Breadcrumbs" class="breadcrumbs">
            {parents.map((parent) => (
              <a key={parent.address} href={parent.address}>
                {parent.title}
              </a>
            ))}
          </nav>
        )}
        <div class="page-title">
          <h1 ref={heading} tabIndex={-1}>
            {title}
          </h1>
          {props.aside}
        </div>
      </header>
      {props.children}
    </>
  );
}
let hasNavigated = false;

/** A part of a page, with its heading. */
export function Section(props: { title: string; note?: string; address?: string; children: ComponentChildren }) {
  const { title, note, address, children } = props;
  return (
    <section aria-label={title}>
      <h2>
        {address === undefined ? title : <a href={address}>{title}</a>}
        {note !== undefined && <span class="note">{note}</span>}
      </h2>
      {children}
    </section>
  );
}

/** What a page shows in place of a list that is empty, or of an object that does not exist. */
export function Empty({ children }: { children: ComponentChildren }) {
  return <p class="empty">{children}</p>;
}

/** Names and values, side by side as far as there is room. */
export function Facts({ facts }: { facts: readonly (readonly [string, ComponentChildren])[] }) {
  return (
    <dl class="facts">
      {facts
        .filter(([, value]) => value !== undefined && value !== '' && value !== null && value !== false)
        .map(([name, value]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ))}
    </dl>
  );
}
