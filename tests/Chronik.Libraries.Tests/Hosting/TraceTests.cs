using System.Diagnostics;

namespace Chronik.Hosting.Tests;

/// <summary>Runs alone, because a listener adds headers to the records of the whole process.</summary>
[CollectionDefinition(nameof(TraceTests), DisableParallelization = true)]
public sealed class TracedApplications;

[Collection(nameof(TraceTests))]
public sealed class TraceTests(RemoteFixture remote) : IClassFixture<RemoteFixture>
{
    [Fact]
    public async Task A_trace_follows_a_record_if_something_listens()
    {
        await using RemoteApp app = await remote.StartAsync("traced");
        app.Subscribe(ChronikSubscription.Props<Order>("traced", "billing"));
        using Activity request = new Activity("request") { TraceStateString = "shop=1" }.Start();
        await app.WriteAsync(new Produce<Order>(null, null));
        Assert.Empty((await app.NextAsync<Received<Order>>()).Headers);

        TaskCompletionSource<Activity> sent = new(TaskCreationOptions.RunContinuationsAsynchronously);
        TaskCompletionSource<Activity> processed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        using ActivityListener listener = new()
        {
            ShouldListenTo = source => source.Name == "Chronik.Hosting",
            Sample = (ref _) => ActivitySamplingResult.AllDataAndRecorded,
            ActivityStopped = span => (span.Kind == ActivityKind.Producer ? sent : processed).TrySetResult(span),
        };
        ActivitySource.AddActivityListener(listener);
        await app.WriteAsync(new Produce<Order>(null, null) { Headers = [RecordHeader.Of("traceparent", "stale")] });
        Received<Order> got = await app.NextAsync<Received<Order>>();
        Activity send = await sent.Task.WaitAsync(Eventually.Timeout);
        Activity process = await processed.Task.WaitAsync(Eventually.Timeout);
        Assert.Equal([RecordHeader.Of("traceparent", send.Id!), RecordHeader.Of("tracestate", "shop=1")], got.Headers);
        Assert.Equal(request.SpanId, send.ParentSpanId);
        Assert.Equal((request.TraceId, send.SpanId, "shop=1"), (process.TraceId, process.ParentSpanId, process.TraceStateString));
        Assert.Equal(process.Context, got.TraceContext);
        Assert.All([send, process], span => Assert.Equal(true, span.GetTagItem("messaging.kafka.message.tombstone")));
    }

    [Fact]
    public async Task A_sampler_sees_topic_and_server_and_a_failed_span_has_the_type_of_its_error()
    {
        await using RemoteApp app = await remote.StartAsync("sampled");
        Dictionary<string, object?> sampled = [];
        using ActivityListener listener = new()
        {
            ShouldListenTo = source => source.Name == "Chronik.Hosting",
            Sample = (ref options) =>
            {
                sampled = options.Tags!.ToDictionary();
                return ActivitySamplingResult.AllData;
            },
            ActivityStopped = app.Add,
        };
        ActivitySource.AddActivityListener(listener);
        await Assert.ThrowsAsync<InvalidOperationException>(() => app.WriteAsync(new Produce<Order>(new string('x', 2 << 20), null)));
        Assert.Equal("MessageTooLarge", (await app.NextAsync<Activity>()).GetTagItem("error.type"));
        Assert.Equal("sampled", sampled["messaging.destination.name"]);
        Assert.Equal(remote.Broker.BootstrapServers, $"{sampled["server.address"]}:{sampled["server.port"]}");
    }
}
