using Akka.Configuration;
using Akka.TestKit;
using Akka.TestKit.Xunit2;

namespace Chronik.Broker.Tests;

/// <summary>Akka's TestKit with the timeout of all tests. Its own timeouts of 3 and 5 s are too short for a busy machine.</summary>
/// <remarks>TestKit's implicit sender stays on its thread. Answers to other tests on that thread would reach this test's actor.</remarks>
public abstract class ActorTest(Config? config = null) : TestKit(Timeouts.WithFallback(config ?? Config.Empty)), INoImplicitSender
{
    private static readonly long TimeoutMs = (long)Eventually.Timeout.TotalMilliseconds;

    private static Config Timeouts => ConfigurationFactory.ParseString($"""
        akka.test.single-expect-default = {TimeoutMs}ms
        akka.test.default-timeout = {TimeoutMs}ms
        akka.test.startup-timeout = {TimeoutMs}ms
        akka.logger-startup-timeout = {TimeoutMs}ms
        """);
}
