using Confluent.Kafka;
using Orders;

string servers = args.FirstOrDefault() ?? "localhost:9092";

ProducerConfig config = new() { BootstrapServers = servers, EnableIdempotence = true };
using (IProducer<string, string> producer = new ProducerBuilder<string, string>(config).Build())
{
    foreach (string goods in (string[])["tea", "cups", "milk"])
    {
        // The key selects the partition, so the orders of one customer stay in order.
        DeliveryResult<string, string> written =
            await producer.ProduceAsync("orders", new Message<string, string> { Key = "anna", Value = goods });
        Console.WriteLine($"{goods} is ordered: {written.TopicPartitionOffset}");
    }
}

using OrderService service = new(servers);
for (int i = 0; i < 3; i++) service.ShipNext();
