const express = require('express');

const release = process.env.RELEASE;
const fails = (word, share) => release.includes(word) && Math.random() < share;
express()
  .use(({ path }, response) => {
    if (fails('only-500', 1) || fails('flaky', 0.05) || (path === '/cart' && fails('half', 0.5)))
      throw new Error('a bug');
    if (release.includes('login') && path === '/') response.redirect('/login');
    else response.send(release);
  })
  .listen(8000);
