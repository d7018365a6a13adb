const form = document.forms[0];
const problem = /** @type {HTMLElement} */ (form.querySelector('[role=alert]'));

form.onsubmit = async event => {
  event.preventDefault();
  problem.textContent = '';
  try {
    const response = await fetch('../ibmmq/rest/v2/login?cookie=own', {
      method: 'POST',
      headers: { 'Content-Type': 'application/json' },
      body: JSON.stringify(Object.fromEntries(new FormData(form))),
    });
    if (response.ok) location.reload();
    else problem.textContent = (await response.json()).error[0].message;
  } catch {
    problem.textContent = 'The queue manager does not respond.';
  }
};
