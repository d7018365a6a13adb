// Shows the retained value of a topic, and each later publication.
import mqtt from 'mqtt';

/** @param {string} id @param {string} text */
function show(id, text) {
  /** @type {HTMLElement} */ (document.getElementById(id)).textContent = text;
}

/** @type {import('mqtt').MqttClient | undefined} */
let client;

document.forms[0].addEventListener('submit', event => {
  event.preventDefault();
  const form = new FormData(document.forms[0]);
  const [url, username, password, topic] = ['url', 'username', 'password', 'topic'].map(name => String(form.get(name)));
  client?.end(true);
  show('state', 'Connecting');

  // MQTT.js connects again by itself. Each new subscription gets the retained value first.
  client = mqtt.connect(url, { username, password, resubscribe: false });
  client.on('connect', () => {
    show('error', '');
    show('value', '(no value)');
    client?.subscribe(topic, { qos: 1 }, error => show('state', error ? error.message : `Watching ${topic}`));
  });
  client.on('message', (_topic, payload) => show('value', payload.toString() || '(no value)'));
  client.on('offline', () => show('state', "Not connected. The queue manager's log has the cause of a refusal."));
  client.on('error', error => {
    show('error', error.message);
    // An error with a number is a refused login, after which MQTT.js does not try again.
    if ('code' in error && typeof error.code === 'number') show('state', "Refused. The queue manager's log has the cause.");
  });
});
