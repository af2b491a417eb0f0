/** With `auto` the leader continues from a copy when the node of a service's volumes is lost. Its tasks then need a lease. */
export const failoverLabelName = 'shoal.volume.failover';

export const failsOver = (labels: Readonly<Record<string, string>> | undefined): boolean =>
  labels?.[failoverLabelName] === 'auto';

export const copiesLabelName = 'shoal.volume.copies';

export const hasStandbyCopies = (labels: Readonly<Record<string, string>>): boolean =>
  Number(labels[copiesLabelName]) > 0;
