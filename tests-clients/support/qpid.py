"""A client and a small server of Qpid Proton, which speak AMQP 1.0."""

import collections
import threading
import uuid

import proton
import proton.handlers
import proton.reactor
import proton.utils
from martlet_server import free_port


class Client:
    """One connection. RabbitMQ does not answer when links are closed, so they stay."""

    def __init__(self, port, **login):
        self.connection = proton.utils.BlockingConnection(f"amqp://127.0.0.1:{port}", timeout=60, **login)

    def send(self, address, *messages):
        """Sends bodies or whole messages, and returns once the server has them."""
        sender = self.connection.create_sender(address, name=str(uuid.uuid4()))
        for message in messages:
            if not isinstance(message, proton.Message):
                message = proton.Message(body=message, durable=True)
            sender.send(message)

    def send_all(self, address, bodies):
        """The same without a wait for each."""
        sender = self.connection.create_sender(address, name=str(uuid.uuid4()))
        deliveries = [sender.link.send(proton.Message(body=body, durable=True)) for body in bodies]
        self.connection.wait(lambda: all(delivery.settled for delivery in deliveries), timeout=120)

    def receive(self, address, count):
        """Takes messages away."""
        receiver = self.connection.create_receiver(address, credit=count, name=str(uuid.uuid4()))
        messages = []
        for _ in range(count):
            messages.append(receiver.receive())
            receiver.accept()
        return messages

    def close(self):
        self.connection.close()


class Server(proton.handlers.MessagingHandler):
    """Queues, and topics with durable subscriptions and selectors of the form `name = 'value'`, under the names
    that ActiveMQ gives them. No message `bad` is taken."""

    def __init__(self):
        super().__init__(prefetch=10, auto_accept=False)
        self.port = free_port()
        self.queues = collections.defaultdict(collections.deque)
        # By client and name: the topic, a condition and the queue with the messages.
        self.subscriptions = {}
        self.senders = {}
        self.ready = threading.Event()
        self.container = proton.reactor.Container(self)
        self.thread = threading.Thread(target=self.container.run, daemon=True)
        self.thread.start()
        assert self.ready.wait(20), "the server of Qpid Proton did not start"

    def on_start(self, event):
        self.acceptor = event.container.listen(f"127.0.0.1:{self.port}")
        self.ready.set()

    def on_connection_opening(self, event):
        event.connection.properties = {
            proton.symbol("queue-prefix"): "queue://", proton.symbol("topic-prefix"): "topic://"}

    def on_link_opening(self, event):
        link = event.link
        if not link.is_sender:
            link.target.copy(link.remote_target)
            return
        address = link.remote_source.address
        link.source.copy(link.remote_source)
        queue = address
        if address.startswith("topic://"):
            queue = (event.connection.remote_container, link.name)
            self.subscriptions[queue] = (address, self.condition(link))
        self.senders[link] = queue

    @staticmethod
    def condition(link):
        """The name and the value that messages have to have; none for all."""
        data = link.remote_source.filter
        data.rewind()
        if not data.next():
            return None
        for described in (data.get_object() or {}).values():
            name, value = described.value.split(" = ")
            return name, value.strip("'")
        return None

    def on_message(self, event):
        message = event.message
        if message.body == "bad":
            event.delivery.local.condition = proton.Condition("test:bad", "not this one")
            self.reject(event.delivery)
            return
        address = event.link.target.address
        if address.startswith("topic://"):
            for queue, (topic, condition) in self.subscriptions.items():
                if topic == address and (condition is None or message.properties.get(condition[0]) == condition[1]):
                    self.queues[queue].append(message)
        else:
            self.queues[address].append(message)
        self.accept(event.delivery)
        for link in self.senders:
            self.deliver(link)

    def on_sendable(self, event):
        self.deliver(event.link)

    def deliver(self, link):
        queue = self.queues[self.senders[link]] if link in self.senders else ()
        while queue and link.credit > 0:
            message = queue.popleft()
            link.send(message).message = message

    def on_settled(self, event):
        if event.delivery.remote_state != proton.Delivery.ACCEPTED:
            self.queues[self.senders[event.link]].append(event.delivery.message)

    def on_link_closed(self, event):
        self.subscriptions.pop(self.senders.pop(event.link, None), None)

    def on_link_remote_detach(self, event):
        self.senders.pop(event.link, None)
        event.link.detach()

    def on_disconnected(self, event):
        for link in [link for link in self.senders if link.connection == event.connection]:
            del self.senders[link]

    def stop(self):
        self.acceptor.close()
        self.container.stop()
