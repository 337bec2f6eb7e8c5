using Akka.Actor;
using Chronik.Server.Configuration;

namespace Chronik.Hosting.Tests;

[Collection(nameof(RemoteApplications))]
public sealed class RegistrationTests(RemoteFixture remote)
{
    [Fact]
    public async Task A_type_may_go_to_two_topics_and_a_topic_may_get_two_types()
    {
        await using RemoteApp app = await remote.StartAsync(
            "sooner", akka => akka.WithChronikProducer<Order>("later").WithChronikProducer<string>("sooner"), o => o.Topics["later"] = 1);
        Assert.Equal(0, (await app.WriteAsync(new Produce<Order>(null, null))).Offset);
        Assert.Equal(0, await WriteAsync<Order>("later"));
        Assert.Equal(1, await WriteAsync<Order>("sooner"));
        Assert.Equal(2, await WriteAsync<string>("sooner"));

        Exception missing = await Assert.ThrowsAsync<InvalidOperationException>(() => WriteAsync<string>("later"));
        Assert.Contains("WithChronikProducer<String>(\"later\")", missing.Message, StringComparison.Ordinal);
        Assert.Throws<ChronikStartException>(() => RegisteredProducers.Of(app.System).Start<Order>("later", new()));

        async Task<long> WriteAsync<T>(string topic)
            where T : class =>
            (await app.System.ChronikProducerOf<T>(topic).Ask<Produced>(new Produce<T>(null, null), Eventually.Timeout)).Offset;
    }
}
