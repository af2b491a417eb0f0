import type { TableColumn } from '../../../dashboard/components/table.js';
import { bytesText } from '../../../dashboard/data/format.js';
import type { ShownVolume } from './volume-state.js';

export const nameOf = ({ CopyOf, Name = '' }: ShownVolume) => CopyOf || Name;

export const Nothing = () => <span class="muted">–</span>;

/** Of volumes and of their copies. */
export const placeColumns: readonly TableColumn<ShownVolume>[] = [
  { title: 'Name', sortBy: nameOf, render: nameOf },
  { title: 'Node', sortBy: ({ Node = '' }) => Node, render: ({ Node }) => Node },
  {
    title: 'Size',
    isNumeric: true,
    sortBy: ({ Size = -1 }) => Size,
    render: ({ Size = -1 }) => (Size < 0 ? <Nothing /> : bytesText(Size)),
  },
];
