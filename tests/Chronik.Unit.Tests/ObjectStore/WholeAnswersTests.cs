namespace Chronik.ObjectStore.Tests;

/// <summary>The SDK may block the thread that delivers an answer. So that must not be the thread that reads the sockets.</summary>
public sealed class WholeAnswersTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Code_that_waits_for_an_answer_continues_on_a_thread_of_the_pool(bool isWhole)
    {
        TaskCompletionSource<HttpResponseMessage> answer = new();
        HttpMessageHandler socket = new Handler(answer.Task);
        using HttpMessageInvoker client = new(isWhole ? new BufferingHandler(socket) : socket);
        using HttpRequestMessage request = new(HttpMethod.Get, "http://localhost");
        bool isOnPool = await Task.Run(() =>
        {
            Task<bool> waiting = ContinuesOnPoolAsync(client.SendAsync(request, CancellationToken.None));
            new Thread(() => answer.SetResult(new HttpResponseMessage())).Start(); // Like the thread that reads the sockets.
            return waiting;
        });
        Assert.Equal(isWhole, isOnPool);
    }

    private static async Task<bool> ContinuesOnPoolAsync(Task<HttpResponseMessage> answer)
    {
        using HttpResponseMessage _ = await answer;
        return Thread.CurrentThread.IsThreadPoolThread;
    }

    private sealed class Handler(Task<HttpResponseMessage> answer) : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) => answer;
    }
}
