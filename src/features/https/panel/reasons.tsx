const shown_max = 20;

/** Below a table, whose columns leave them no room. `of`: names, each with its reason or ''. */
export function Reasons({ of }: { of: readonly (readonly [name: string, reason: string])[] }) {
  const lines = [...new Set(of.flatMap(([name, reason]) => (reason === '' ? [] : `${name}: ${reason}`)))];
  return (
    <>
      {lines.slice(0, shown_max).map((line) => (
        <p key={line} class="problem">
          {line}
        </p>
      ))}
      {lines.length > shown_max && <p class="muted">And {lines.length - shown_max} more.</p>}
    </>
  );
}
