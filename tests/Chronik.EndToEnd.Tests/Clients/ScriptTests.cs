namespace Chronik.EndToEnd.Tests.Clients;

/// <summary>Clients in other languages. A script prints its error, and exits with a code other than 0, when it fails.</summary>
[Collection(BrokerCollection.Name)]
[Trait("Tier", "2")]
public sealed class ScriptTests(BrokerFixture broker)
{
    [ClientFact(Client.KafkaJs)]
    public Task Kafkajs_creates_produces_consumes_in_a_group_describes_and_deletes() =>
        Shell.RunAsync("node", [Script("kafkajs.js"), broker.Bootstrap, BrokerFixture.NewName("kafkajs")]);

    [ClientFact(Client.KafkaPython)]
    public Task Kafka_python_creates_produces_consumes_in_a_group_and_deletes() =>
        Shell.RunAsync(Installed.Python, [Script("kafka_python.py"), broker.Bootstrap, BrokerFixture.NewName("kafka-python")]);

    private static string Script(string name) => Path.Combine(AppContext.BaseDirectory, "Scripts", name);
}
