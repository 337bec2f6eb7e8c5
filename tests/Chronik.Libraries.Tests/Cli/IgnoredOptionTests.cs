using System.Text.Json;

namespace Chronik.Cli.Tests;

public sealed class IgnoredOptionTests(BrokerFixture chronik) : IClassFixture<BrokerFixture>
{
    [Theory]
    [InlineData("consume t -n -1", "--count -1 prints no record")]
    [InlineData("produce t -K ", "--key-separator is empty")]
    [InlineData("consume t --json -K :", "--key-separator has no effect")]
    [InlineData("consume t --format %o --value-format hex", "--value-format has no effect")]
    [InlineData("cluster --no-wait status", "--no-wait has no effect")]
    [InlineData("cluster balance --dry-run --wait", "--wait has no effect")]
    [InlineData("completion bash", "--brokers has no effect")]
    public async Task Harmless_input_gets_one_warning(string command, string warning)
    {
        Assert.Equal("", (await chronik.RunAsync("topic create t -p 1 --if-not-exists")).Errors);
        Answer answer = await chronik.RunAsync(command);
        Assert.Equal(0, answer.Code);
        Assert.StartsWith($"chronik: warning: {warning}", Assert.Single(answer.Errors.TrimEnd().Split('\n')), StringComparison.Ordinal);
    }

    [Fact]
    public async Task One_JSON_document_says_what_a_command_has_done_before_it_failed()
    {
        Assert.True(JsonElement.Parse(await chronik.OutputAsync("topic create a b -p 1 --json")).GetProperty("ok").GetBoolean());
        Answer answer = await chronik.RunAsync("topic delete a missing --json");
        Assert.Equal((1, """{"ok":false,"error":null,"message":"a is deleted"}""" + "\n"), (answer.Code, answer.Output));
    }
}
