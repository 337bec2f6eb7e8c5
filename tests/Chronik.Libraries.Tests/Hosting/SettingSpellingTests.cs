using Chronik.Client;

namespace Chronik.Hosting.Tests;

[Collection(nameof(RemoteApplications))]
public sealed class SettingSpellingTests(RemoteFixture remote)
{
    [Fact]
    public async Task A_later_start_warns_only_of_a_switch_that_differs()
    {
        const string Key = "errors.deadletterqueue.group.enable";
        RemoteChronikOptions login = new() { User = "shop", Password = "secret", Tls = true, CaPem = remote.Broker.CaPem };
        ExternalDialer dialer = new(remote.Broker.BootstrapServers, login);
        List<string> warnings = [];
        foreach (string value in (string[])["True", "True", "False"])
        {
            RemoteChronikOptions options = new() { Topics = { ["dlq.a"] = 1 }, TopicSettings = { ["dlq.a"] = new() { [Key] = value } } };
            await new StartTopics(options.Topics, options.TopicSettings).CreateAsync(dialer, warnings.Add);
        }

        Assert.Contains($"{Key}=False", Assert.Single(warnings), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("min.cleanable.dirty.ratio", "0.00010", "1.0E-4", true)]
    [InlineData("retention.ms", "1s", "1000", true)]
    [InlineData("retention.ms", "9223372036854775806", "9223372036854775807", false)]
    [InlineData("cleanup.policy", " delete, compact", "compact,delete", true)]
    [InlineData("cleanup.policy", "compact", "compact,delete", false)]
    [InlineData("schedule.target", "01", "1", false)]
    [InlineData("schedule.target", "due", null, false)]
    public void Values_are_compared_by_their_meaning(string name, string wanted, string? reported, bool areSame) =>
        Assert.Equal(areSame, SettingSpelling.AreSame(name, wanted, reported));

    [Theory]
    [InlineData("chronik.kafka.acls")]
    [InlineData("chronik.gateway.forward")]
    [InlineData("akka.remote.dot-netty.tcp.enable-ssl")]
    public void A_hosted_broker_takes_a_switch_as_the_configuration_of_dotnet_spells_it(string key) =>
        Assert.NotNull(new ChronikHostingOptions { ClusterAddress = "127.0.0.1:2552", Settings = { [key] = "False" } }.Load());
}
