// Tells the pages with a queue's failed jobs from its other pages.

import type { QueuePage } from "../messages/groups/groups.js";

export const FIRST_FAILURE_PAGE = 2 ** 46;

export const isFailurePage = ({ number }: QueuePage): boolean => number >= FIRST_FAILURE_PAGE;
