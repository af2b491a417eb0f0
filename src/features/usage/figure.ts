/** A measured value; null is unknown. `isPartial`: it lacks a part that was not observed. */
export interface Figure {
  value: number | null;
  isPartial: boolean;
}

/** A zero that lacks a part says nothing, so it is unknown. */
export function toFigure(value: number | undefined, isPartial = false): Figure {
  const isKnown = value !== undefined && Number.isFinite(value) && (isPartial ? value > 0 : value >= 0);
  return isKnown ? { value, isPartial } : { value: null, isPartial: false };
}

/** Undefined parts are unknown. */
export function sumToFigure(parts: readonly (number | undefined)[]): Figure {
  return toFigure(
    parts.reduce<number>((sum, part) => sum + (part ?? 0), 0),
    parts.includes(undefined),
  );
}

/** Keeps responses short: four significant digits, or a whole number. */
export const roundFigure = (value: number) => (value >= 1000 ? Math.round(value) : Number(value.toPrecision(4)));
