import { imageNames, obstacleToSpares } from '../../manager/images/spare-nodes.js';
import { type FeatureStatus, newProblem } from '../../manager/status/judgement.js';
import type {} from './problem-codes.js';

export const spareImagesStatus: FeatureStatus = {
  problems(view) {
    const images = [...view.list('SpareImage')].filter((image) => obstacleToSpares(view, image));
    if (images.length === 0) return [];
    const names = imageNames(images);
    return [
      newProblem('image-spares-missing', '', {
        Severity: 'warning',
        Message: `Spare copies of ${names} are missing`,
        Details: `No registry provides these images, so a prune or the loss of a node could remove their last copy. ${obstacleToSpares(view, images[0]!)}`,
        Remedy: 'Fix the cause. The copies are then made automatically.',
        Facts: { images: names },
      }),
    ];
  },
};
