using System.Text;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Security.Tests;

public sealed class SaslSessionTests
{
    private const short Produce = 0;
    private const short Handshake = 17;
    private const short ApiVersions = 18;
    private const short Authenticate = 36;

    private readonly TestUsers _users = new();

    [Fact]
    public void Before_the_login_a_client_can_only_log_in()
    {
        SaslSession session = New();
        Assert.Equal(RequestVerdict.Close, session.Check(Produce, 0));
        Assert.Equal(RequestVerdict.Close, session.Check(Authenticate, 0));
        Assert.Equal(RequestVerdict.Serve, session.Check(ApiVersions, 0));
        Assert.Equal(RequestVerdict.Serve, session.Check(ApiVersions, 0)); // The first request was answered with UNSUPPORTED_VERSION.
        session.VersionsAnswered();
        Assert.Equal(RequestVerdict.Close, session.Check(ApiVersions, 0));
        Assert.Equal(RequestVerdict.Serve, session.Check(Handshake, 0));

        Assert.Equal(KafkaError.None, session.Handshake("SCRAM-SHA-256", 1, 0));
        foreach (short key in new[] { Produce, Handshake, ApiVersions }) Assert.Equal(RequestVerdict.Close, session.Check(key, 0));
        Assert.Equal(RequestVerdict.Serve, session.Check(Authenticate, 0));

        LogIn(session, "alice", "pw", 0);
        Assert.Equal(RequestVerdict.Serve, session.Check(Produce, 0));
        Assert.Equal(RequestVerdict.Serve, session.Check(ApiVersions, 0));
        Assert.Equal(RequestVerdict.Refuse, session.Check(Authenticate, 0));
        Assert.Equal(Principal.OfUser("alice"), session.Identity?.Principal);
        Assert.Null(session.ExpiresMs);
    }

    [Fact]
    public void A_mechanism_that_is_not_enabled_ends_the_connection()
    {
        SaslSession session = New();
        Assert.Equal(KafkaError.UnsupportedSaslMechanism, session.Handshake("SCRAM-SHA-512", 1, 0));
        Assert.True(session.HasFailed);
        Assert.Equal(RequestVerdict.Close, session.Check(Handshake, 0));
    }

    [Fact]
    public void A_failure_does_not_tell_whether_the_user_exists()
    {
        SaslAnswer wrong = Fail("alice");
        Assert.Equal(wrong.Message, Fail("nobody").Message);
        Assert.Equal(
            "Authentication failed during authentication due to invalid credentials with SASL mechanism SCRAM-SHA-256", wrong.Message);
        Assert.Contains("alice", wrong.Failure);

        SaslAnswer Fail(string user)
        {
            SaslSession session = New();
            session.Handshake("SCRAM-SHA-256", 1, 0);
            SaslAnswer answer = LogIn(session, user, "wrong", 0);
            Assert.Equal(KafkaError.SaslAuthenticationFailed, answer.Error);
            Assert.True(session.HasFailed);
            Assert.Equal(RequestVerdict.Close, session.Check(Authenticate, 0));
            return answer;
        }
    }

    [Fact]
    public void Tokens_are_bare_after_the_first_version_of_the_handshake()
    {
        SaslSession session = New();
        session.Handshake("SCRAM-SHA-256", 0, 0);
        Assert.True(session.ExpectsBareToken);
        LogIn(session, "alice", "pw", 0);
        Assert.False(session.ExpectsBareToken);
        Assert.True(session.IsLoggedIn);
    }

    [Fact]
    public void A_login_expires_and_can_be_renewed_by_the_same_user_with_the_same_mechanism()
    {
        SaslSession session = New(maxReauthMs: 10_000);
        session.Handshake("SCRAM-SHA-256", 1, 0);
        Assert.Equal(10_000, LogIn(session, "alice", "pw", 100).LifetimeMs);
        Assert.Equal(RequestVerdict.Serve, session.Check(Produce, 10_099));
        Assert.Equal(RequestVerdict.Close, session.Check(Produce, 10_100));
        Assert.Equal(RequestVerdict.Serve, session.Check(Handshake, 10_100));

        session.Handshake("SCRAM-SHA-256", 1, 10_100);
        LogIn(session, "alice", "pw", 10_100);
        Assert.Equal(20_100, session.ExpiresMs);
        Assert.Equal(RequestVerdict.Refuse, session.Check(Handshake, 11_099)); // At most once a second.
        Assert.Equal(RequestVerdict.Serve, session.Check(Handshake, 11_100));

        session.Handshake("SCRAM-SHA-256", 1, 11_100);
        _users.Add("eve", ScramMechanism.Sha256, "pw");
        Assert.Equal(
            "Cannot change principals during re-authentication from User.alice: User.eve", LogIn(session, "eve", "pw", 11_100).Message);
        Assert.True(session.HasFailed);
        Assert.Equal(Principal.OfUser("alice"), session.Identity?.Principal);
    }

    [Fact]
    public void A_login_cannot_be_renewed_with_another_mechanism()
    {
        SaslSession session = New(maxReauthMs: 10_000);
        session.Handshake("SCRAM-SHA-256", 1, 0);
        LogIn(session, "alice", "pw", 0);
        Assert.Equal(KafkaError.None, session.Handshake("PLAIN", 1, 5000));
        SaslAnswer answer = session.Authenticate("\0alice\0pw"u8, _users.At(5000));
        Assert.Contains("'PLAIN' requested by client is not supported for re-authentication of mechanism 'SCRAM-SHA-256'", answer.Message);
        Assert.True(session.HasFailed);
    }

    [Theory]
    [InlineData(0, 400)]
    [InlineData(300, 300)]
    [InlineData(500, 400)]
    public void A_login_lives_no_longer_than_its_token(long maxReauthMs, long expected)
    {
        _users.Add("id", new DelegationToken("User:alice", "User:alice", [], 0, 1000, 500));
        SaslSession session = New(maxReauthMs);
        session.Handshake("SCRAM-SHA-256", 1, 0);
        string password = Convert.ToBase64String(Users.TokenHmac(TestUsers.TokenKey, "id"));
        Assert.Equal(expected, LogIn(session, "id", password, 100, isToken: true).LifetimeMs);
        Assert.Equal(100 + expected, session.ExpiresMs);
        Assert.True(session.Identity?.IsByToken);
    }

    [Fact]
    public void Other_mechanisms_can_be_added()
    {
        SaslSession session = new(new() { Mechanisms = ["X"], Others = name => name == "X" ? new AcceptAllExchange() : null }, () => "n");
        Assert.Equal(KafkaError.None, session.Handshake("X", 1, 0));
        Assert.Equal("dave", Encoding.UTF8.GetString(session.Authenticate("dave"u8, _users.At(0)).Bytes));
        Assert.Equal(Principal.OfUser("dave"), session.Identity?.Principal);
    }

    private static SaslSession New(long maxReauthMs = 0) =>
        new(new SaslOptions { Mechanisms = ["SCRAM-SHA-256", "PLAIN"], MaxReauthMs = maxReauthMs }, () => "server");

    private SaslAnswer LogIn(SaslSession session, string user, string password, long nowMs, bool isToken = false)
    {
        ScramClient client = new(ScramMechanism.Sha256, user, password) { IsToken = isToken };
        SaslAnswer first = session.Authenticate(client.First(), _users.At(nowMs));
        Assert.Equal(KafkaError.None, first.Error);
        return session.Authenticate(client.Last(first.Bytes), _users.At(nowMs));
    }

    private sealed class AcceptAllExchange : ISaslExchange
    {
        public SaslStep Next(ReadOnlySpan<byte> token, Users users) =>
            SaslStep.Complete(token.ToArray(), new SaslIdentity(Principal.OfUser(Encoding.UTF8.GetString(token))));
    }
}
