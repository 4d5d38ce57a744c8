// Logs in with the token in a link's fragment. Browsers never send a fragment, so it reaches no
// access log and no Referer header.
"use strict";

(() => {
  const linked = () => /^#token=(.+)/.exec(location.hash)?.[1];

  // Opening the link in a tab that has this page loads nothing, and its session may have ended.
  addEventListener("hashchange", () => linked() && location.reload());

  const token = linked();
  if (!token) return;
  history.replaceState(null, "", location.pathname + location.search);
  const form = document.querySelector("form.login");
  if (!form) return;
  form.elements.token.value = token;
  form.submit();
})();
