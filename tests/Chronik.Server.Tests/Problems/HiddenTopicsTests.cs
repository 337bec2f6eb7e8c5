using System.Buffers;
using System.Text;
using System.Text.Json;
using Chronik.Admin;
using Chronik.Metadata;
using Chronik.WebConsole;

namespace Chronik.Server.Tests;

/// <summary>The texts of troubles that a healthy broker does not have. The caller may describe only pay.eu.</summary>
public sealed class HiddenTopicsTests
{
    private readonly HiddenTopics _hidden = new(topic => topic is "pay" or "pay.eu", topic => topic == "pay.eu");

    [Theory]
    [InlineData("the replica pay-12 has made no progress", "the replica (hidden)-12 has made no progress")]
    [InlineData("Run chronik topic replicas pay 3; then see pay.", "Run chronik topic replicas (hidden) 3; then see (hidden).")]
    [InlineData("pay.eu-0, repay and payment", "pay.eu-0, repay and payment")]
    public void A_sentence_loses_only_hidden_names(string text, string shown) => Assert.Equal(shown, _hidden.Mask(text));

    [Fact]
    public void A_report_keeps_its_rows_and_hides_deleted_topics_too()
    {
        StopAnswer answer = new(false, "pay would stop", [new("gone", 2, "pay-0 needs it"), new("pay.eu", 1, "pay.eu-0 needs it")]);
        byte[] json = _hidden.ToJson(answer, ClusterJson.Default.StopAnswer);
        StopAnswer shown = JsonSerializer.Deserialize(json, ClusterJson.Default.StopAnswer)!;
        Assert.Equal("(hidden) would stop", shown.Message);
        Assert.Equal((StopObstacle[])[new("(hidden)", 2, "(hidden)-0 needs it"), answer.Obstacles[1]], shown.Obstacles);
    }

    [Fact]
    public void Hidden_topics_at_risk_share_one_series_for_their_alert()
    {
        ArrayBufferWriter<byte> target = new();
        RiskSeries.Write(target, [new("pay", "node", "", "cure pay"), new("pay.us", "node", "", "cure pay.us")], (_, _) => false);
        string text = Encoding.UTF8.GetString(target.WrittenSpan);
        Assert.Contains("chronik_topics_at_risk{loss=\"node\"} 2", text, StringComparison.Ordinal);
        Assert.Single(text.Split('\n'), line => line.StartsWith("chronik_topic_at_risk{topic=\"(hidden)\"", StringComparison.Ordinal));
        Assert.DoesNotContain("pay", text, StringComparison.Ordinal);
    }
}
