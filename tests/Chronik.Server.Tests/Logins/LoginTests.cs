using System.Buffers.Binary;
using System.Text;
using Chronik.Gateway.Tests;
using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Security.Tests;
using Chronik.Server.Configuration;
using Chronik.Server.Hosting;
using Chronik.Server.Tests.Tls;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Microsoft.Extensions.Time.Testing;
using ScramMechanism = Chronik.Metadata.ScramMechanism;

namespace Chronik.Server.Tests.Logins;

/// <summary>Clients log in before they are served.</summary>
public sealed class LoginTests
{
    private const string Mechanisms = "chronik.broker.sasl.enabled.mechanisms";

    [Theory]
    [InlineData(SaslMechanism.ScramSha256)]
    [InlineData(SaslMechanism.ScramSha512)]
    [InlineData(SaslMechanism.Plain)]
    public async Task A_dotnet_client_logs_in_produces_and_consumes(SaslMechanism mechanism)
    {
        await using LoginHost broker = await LoginHost.StartAsync((Mechanisms, "SCRAM-SHA-256,SCRAM-SHA-512,PLAIN"));
        await broker.AddUserAsync("alice", "s3cr=t, yes", ScramMechanism.Sha256, ScramMechanism.Sha512);
        ClientConfig config = Config(broker, mechanism, "alice", "s3cr=t, yes");
        using IAdminClient admin = new AdminClientBuilder(config).Build();
        await admin.CreateTopicsAsync([new TopicSpecification { Name = "t", NumPartitions = 1, ReplicationFactor = 1 }]);
        using (IProducer<string, string> producer = new ProducerBuilder<string, string>(config).Build())
            await producer.ProduceAsync("t", new Message<string, string> { Key = "k", Value = "v" });
        ConsumerConfig consuming = new(config) { GroupId = "g", AutoOffsetReset = AutoOffsetReset.Earliest };
        using IConsumer<string, string> consumer = new ConsumerBuilder<string, string>(consuming).Build();
        consumer.Subscribe("t");
        Assert.Equal("v", consumer.Consume(Eventually.Timeout).Message.Value);
        consumer.Close();
        Assert.Contains("User:alice logged in from 127.0.0.1 with ", broker.Log, StringComparison.Ordinal);
        Assert.DoesNotContain("s3cr", broker.Log, StringComparison.Ordinal);
    }

    /// <summary>Debian 12's kcat has librdkafka 2.0.2, which repeats its nonce.</summary>
    [KcatFact]
    [Trait("Tier", "2")]
    public async Task Kcat_logs_in_with_SCRAM()
    {
        await using LoginHost broker = await LoginHost.StartAsync();
        await broker.AddUserAsync("alice", "right");
        (int code, string output) = Kcat.Tool.Run(
            "", "-L", "-m", "30", "-b", broker.Address, "-X", "security.protocol=sasl_plaintext", "-X", "sasl.mechanism=SCRAM-SHA-512",
            "-X", "sasl.username=alice", "-X", "sasl.password=right");
        Assert.True(code == 0, output);
    }

    [Theory]
    [InlineData(SaslMechanism.ScramSha512, "alice", "wrong", "SCRAM-SHA-512: user 'alice' is unknown, or the password is wrong")]
    [InlineData(SaslMechanism.ScramSha512, "bob", "right", "SCRAM-SHA-512: user 'bob' is unknown, or the password is wrong")]
    [InlineData(SaslMechanism.Plain, "alice", "wrong", "PLAIN: user 'alice' is unknown, or the password is wrong")]
    [InlineData(SaslMechanism.ScramSha256, "alice", "right", "it wants 'SCRAM-SHA-256', but sasl.enabled")]
    public async Task A_wrong_login_is_refused_and_the_log_says_why(SaslMechanism mechanism, string user, string password, string reason)
    {
        await using LoginHost broker = await LoginHost.StartAsync((Mechanisms, "SCRAM-SHA-512,PLAIN"));
        await broker.AddUserAsync("alice", "right");
        TaskCompletionSource<Error> refused = new(TaskCreationOptions.RunContinuationsAsynchronously);
        using IAdminClient admin = new AdminClientBuilder(Config(broker, mechanism, user, password))
            .SetErrorHandler((_, error) =>
            {
                if (error.Code is ErrorCode.Local_Authentication or ErrorCode.Local_UnsupportedFeature) refused.TrySetResult(error);
            }).Build();
        Error error = await refused.Task.WaitAsync(Eventually.Timeout);
        Assert.DoesNotContain("unknown, or", error.Reason, StringComparison.Ordinal);
        await Eventually.TrueAsync(() => broker.Log.Contains(reason, StringComparison.Ordinal));
        Assert.DoesNotContain("right", broker.Log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Before_the_login_only_versions_and_the_handshake_are_answered()
    {
        await using LoginHost broker = await LoginHost.StartAsync();
        using (KafkaClient client = await ConnectAsync(broker))
        {
            Assert.Equal(0, (await client.CallAsync(new ApiVersionsRequest(), 0)).ErrorCode);
            await client.SendAsync(new MetadataRequest(), 9);
            await client.AssertClosedAsync();
        }

        Assert.Contains("it sent Metadata without a login (set security.protocol", broker.Log, StringComparison.Ordinal);
        using (KafkaClient client = await ConnectAsync(broker))
        {
            await client.SendRawAsync(new byte[] { 0x7F, 0, 0, 0 });
            await client.AssertClosedAsync();
        }

        using (KafkaClient client = await ConnectAsync(broker))
        {
            SaslHandshakeResponse response = await client.CallAsync(new SaslHandshakeRequest { Mechanism = "GSSAPI" }, 1);
            Assert.Equal((short)KafkaError.UnsupportedSaslMechanism, response.ErrorCode);
            Assert.Equal(["SCRAM-SHA-512", "SCRAM-SHA-256"], response.Mechanisms);
            await client.AssertClosedAsync();
        }
    }

    [Theory]
    [InlineData("right")]
    [InlineData("wrong")]
    public async Task After_a_handshake_of_version_0_tokens_have_no_headers(string password)
    {
        await using LoginHost broker = await LoginHost.StartAsync();
        await broker.AddUserAsync("alice", "right");
        using KafkaClient client = await ConnectAsync(broker);
        Assert.Equal(0, (await client.CallAsync(new SaslHandshakeRequest { Mechanism = "SCRAM-SHA-512" }, 0)).ErrorCode);
        ScramClient scram = new(ScramMechanism.Sha512, "alice", password);
        await client.SendRawAsync(Sized(scram.First()));
        await client.SendRawAsync(Sized(scram.Last((await client.ReceiveFrameAsync())!)));
        if (password == "wrong")
        {
            await client.AssertClosedAsync();
            return;
        }

        Assert.Equal(scram.ExpectedSignature, Encoding.UTF8.GetString((await client.ReceiveFrameAsync())!));
        Assert.Equal(0, (await client.CallAsync(new ApiVersionsRequest(), 0)).ErrorCode);

        static byte[] Sized(byte[] token)
        {
            byte[] frame = new byte[sizeof(int) + token.Length];
            BinaryPrimitives.WriteInt32BigEndian(frame, token.Length);
            token.CopyTo(frame, sizeof(int));
            return frame;
        }
    }

    [Fact]
    public async Task A_client_logs_in_again_before_its_time_is_over_and_is_closed_afterwards()
    {
        FakeTimeProvider time = new();
        await using LoginHost broker =
            await LoginHost.StartAsync(new HostParts { Time = time }, ("chronik.broker.connections.max.reauth.ms", "4000"));
        await broker.AddUserAsync("alice", "right");
        using KafkaClient client = await ConnectAsync(broker);
        Assert.Equal(4000, await LogInAsync(client, "right"));
        Assert.Equal(0, (await client.CallAsync(new ApiVersionsRequest(), 0)).ErrorCode);
        SaslAuthenticateResponse early = await client.CallAsync(new SaslAuthenticateRequest { AuthBytes = new byte[1] }, 2);
        Assert.Equal((short)KafkaError.IllegalSaslState, early.ErrorCode);
        time.Advance(TimeSpan.FromSeconds(3));
        Assert.Equal(4000, await LogInAsync(client, "right"));
        time.Advance(TimeSpan.FromSeconds(3)); // The first login has expired.
        Assert.Equal(0, (await client.CallAsync(new ApiVersionsRequest(), 0)).ErrorCode);
        time.Advance(TimeSpan.FromMilliseconds(1_100));
        await client.SendAsync(new ApiVersionsRequest(), 0);
        await client.AssertClosedAsync();
        Assert.Contains("it did not log in again before", broker.Log, StringComparison.Ordinal);

        using KafkaClient other = await ConnectAsync(broker);
        await LogInAsync(other, "right");
        await Assert.ThrowsAsync<InvalidOperationException>(() => LogInAsync(other, "wrong"));
        await other.AssertClosedAsync();
    }

    [Fact]
    public async Task A_plain_listener_answers_that_there_is_no_login()
    {
        await using LoginHost broker = await LoginHost.StartAsync(("chronik.kafka.listeners", "127.0.0.1:0"));
        using KafkaClient client = await ConnectAsync(broker);
        SaslHandshakeResponse response = await client.CallAsync(new SaslHandshakeRequest { Mechanism = "PLAIN" }, 1);
        Assert.Equal((short)KafkaError.IllegalSaslState, response.ErrorCode);
        Assert.Equal(0, (await client.CallAsync(new ApiVersionsRequest(), 0)).ErrorCode);
    }

    [Theory]
    [InlineData("must be a list of SCRAM-SHA-512, SCRAM-SHA-256, PLAIN, OAUTHBEARER", Mechanisms, "GSSAPI")]
    [InlineData("PLAIN sends secrets that everybody", Mechanisms, "PLAIN")]
    [InlineData("there is no listener NODES", "chronik.broker.listener.name.nodes.sasl.enabled.mechanisms", "PLAIN")]
    [InlineData(null, "chronik.broker.listener.name.sasl_plaintext.sasl.enabled.mechanisms", "PLAIN")]
    public void Passwords_are_not_sent_in_plain_text_by_mistake(string? refusal, string key, string value)
    {
        (string, string)[] values = [("chronik.kafka.listeners", "SASL_PLAINTEXT://0.0.0.0:9094"), (key, value)];
        if (refusal is null)
        {
            Assert.Equal(["PLAIN"], ChronikOptions.Load(values).Kafka[0].Info.Login!.Mechanisms);
            return;
        }

        string message = Assert.Throws<ChronikStartException>(() => ChronikOptions.Load(values)).Message;
        Assert.Contains(refusal, message, StringComparison.Ordinal);
    }

    private static Task<KafkaClient> ConnectAsync(LoginHost broker) => KafkaClient.ConnectAsync(broker.Host.KafkaEndpoints[0]);

    /// <summary>Logs in as alice, and returns for how long.</summary>
    private static async Task<long> LogInAsync(KafkaClient client, string password)
    {
        Assert.Equal(0, (await client.CallAsync(new SaslHandshakeRequest { Mechanism = "SCRAM-SHA-512" }, 1)).ErrorCode);
        ScramClient scram = new(ScramMechanism.Sha512, "alice", password);
        SaslAuthenticateResponse first = await client.CallAsync(new SaslAuthenticateRequest { AuthBytes = scram.First() }, 2);
        SaslAuthenticateResponse last =
            await client.CallAsync(new SaslAuthenticateRequest { AuthBytes = scram.Last(first.AuthBytes.ToArray()) }, 2);
        if (last.ErrorCode != 0) throw new InvalidOperationException(last.ErrorMessage);
        Assert.Equal(scram.ExpectedSignature, Encoding.UTF8.GetString(last.AuthBytes.Span));
        return last.SessionLifetimeMs;
    }

    private static ClientConfig Config(LoginHost broker, SaslMechanism mechanism, string user, string password) => new()
    {
        BootstrapServers = broker.Address,
        SecurityProtocol = SecurityProtocol.SaslPlaintext,
        SaslMechanism = mechanism,
        SaslUsername = user,
        SaslPassword = password,
    };
}
