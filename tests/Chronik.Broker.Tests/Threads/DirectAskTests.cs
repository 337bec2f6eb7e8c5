using Akka.Actor;
using Chronik.Broker.Threads;
using Xunit;

namespace Chronik.Broker.Tests;

public sealed class DirectAskTests : ActorTest
{
    [Fact]
    public async Task The_first_answer_counts()
    {
        Task<string> answer = DirectAsk<string>.SendAsync(TestActor, "question");
        await ExpectMsgAsync("question");
        LastSender.Tell("first");
        LastSender.Tell("second");
        Assert.Equal("first", await answer.WaitAsync(Eventually.Timeout));
    }

    [Fact]
    public async Task An_answer_of_another_type_is_an_error()
    {
        Task<string> answer = DirectAsk<string>.SendAsync(TestActor, "question");
        await ExpectMsgAsync("question");
        LastSender.Tell(7);
        await Assert.ThrowsAsync<InvalidCastException>(() => answer.WaitAsync(Eventually.Timeout));
    }
}
