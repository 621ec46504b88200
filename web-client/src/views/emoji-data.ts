// A dynamic import of the package itself would also bundle its other tables.

export { gemoji } from "gemoji";
