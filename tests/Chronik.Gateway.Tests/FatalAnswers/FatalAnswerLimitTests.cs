using Chronik.Gateway.FatalAnswers;
using Chronik.Model;
using Microsoft.Extensions.Time.Testing;

namespace Chronik.Gateway.Tests;

public sealed class FatalAnswerLimitTests
{
    [Fact]
    public void Each_error_has_a_few_lines_a_minute_and_the_next_line_counts_the_rest()
    {
        FakeTimeProvider time = new();
        FatalAnswerLimit limit = new(time);
        Assert.True(limit.Allows(KafkaError.ProducerFenced, "0", out _));
        Assert.Equal(
            FatalAnswerLimit.LinesMax - 1, Enumerable.Range(0, 100).Count(id => limit.Allows(KafkaError.ProducerFenced, $"{id}", out _)));
        Assert.Equal((true, 0L), (limit.Allows(KafkaError.InvalidTxnState, "0", out long omitted), omitted));
        time.Advance(FatalAnswerLimit.Interval);
        Assert.Equal((true, 100L - FatalAnswerLimit.LinesMax), (limit.Allows(KafkaError.ProducerFenced, "0", out omitted), omitted));
    }
}
