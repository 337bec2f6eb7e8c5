namespace Chronik.Cli.Tests;

[Collection(SecuredBroker.Name)]
public sealed class QuotaCommandTests(SecuredFixture broker)
{
    [Fact]
    public async Task Quotas_are_set_with_units_listed_and_deleted()
    {
        await broker.OutputAsync("quota set --user limited --default-client producer_byte_rate=1MB request_percentage=12.5");
        await broker.OutputAsync("quota set --ip 192.0.2.1 connection_creation_rate=20");
        Assert.Equal(
            "-\t-\t192.0.2.1\tconnection_creation_rate\t20\n"
            + "limited\t(default)\t-\tproducer_byte_rate\t1000000\nlimited\t(default)\t-\trequest_percentage\t12.5\n",
            await broker.OutputAsync("quota list"));

        await broker.FailsAsync("quota delete --user limited", 1, "has no quota");
        await broker.OutputAsync("quota delete --user limited --default-client request_percentage");
        await broker.OutputAsync("quota delete --ip 192.0.2.1");
        Assert.Equal(
            """[{"user":"limited","client":"","ip":null,"key":"producer_byte_rate","value":1000000}]""" + "\n",
            await broker.OutputAsync("quota list --json"));
    }

    [Theory]
    [InlineData("producer_byte_rate=1MB", "a quota needs --user")]
    [InlineData("--user u --default-user producer_byte_rate=1MB", "either --user or --default-user")]
    [InlineData("--user u producer_bytes_rate=1MB", "did you mean producer_byte_rate?")]
    [InlineData("--user u producer_byte_rate=fast", "must be a number above 0")]
    [InlineData("--user u connection_creation_rate=1", "limits only IP addresses")]
    [InlineData("--user u --default-ip connection_creation_rate=1", "cannot name a user")]
    public Task Mistakes_are_refused(string arguments, string text) => broker.FailsAsync($"quota set {arguments}", 2, text);
}
