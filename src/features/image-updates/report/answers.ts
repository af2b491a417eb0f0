import type { ApiType } from '../../../model/encoding/api-type.js';
import type { ImageUpdate } from '../../../model/types.js';

export const imageCheckPath = '/shoal/image-updates/check';

/** A row of the answer at that path. */
export interface CheckedService {
  ID: string;
  Name: string;
  /** Its state is `off` if the service follows no image. */
  ImageUpdate: ApiType<ImageUpdate>;
}
