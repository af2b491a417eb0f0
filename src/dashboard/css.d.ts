// The build joins the styles that modules import, and the page loads them.
declare module '*.css';
