using System.Text;
using Chronik.Metadata;

namespace Chronik.Security.Tests;

public sealed class ScramTests
{
    private static readonly TestUsers Accounts = new();

    [Fact]
    public void The_example_of_RFC_7677_logs_in()
    {
        ScramCredential credential = Scram.CredentialOf(
            ScramMechanism.Sha256, "pencil", Convert.FromBase64String("W22ZaJ0SNY7soEsUEjb6gQ=="));
        TestUsers users = new();
        users.Add("user", ScramMechanism.Sha256, credential);
        ScramExchange exchange = new(ScramMechanism.Sha256, "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0");
        Assert.Equal(
            "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096",
            Text(exchange.Next("n,,n=user,r=rOprNGfwEbeRWgbNEkqO"u8, users.At(0))));
        SaslStep last = exchange.Next(
            "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="u8, users.At(0));
        Assert.Equal("v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=", Text(last));
        Assert.Equal(new SaslIdentity(Principal.OfUser("user")), last.Identity);
    }

    [Theory]
    [InlineData(ScramMechanism.Sha256, "alice", "pw")]
    [InlineData(ScramMechanism.Sha512, "alice", "pw")]
    [InlineData(ScramMechanism.Sha512, "a=b,c", "pässword, with = and ,")]
    internal void A_client_with_the_password_logs_in_and_one_without_does_not(ScramMechanism mechanism, string user, string password)
    {
        TestUsers users = new();
        users.Add(user, mechanism, password);
        ScramClient client = new(mechanism, user, password);
        SaslStep last = client.LogIn(new ScramExchange(mechanism, "server"), users.At(0));
        Assert.Null(last.Failure);
        Assert.Equal(user, last.Identity!.Principal.Name);
        Assert.Equal(client.ExpectedSignature, Text(last));

        SaslStep wrong = new ScramClient(mechanism, user, password + "x").LogIn(new ScramExchange(mechanism, "server"), users.At(0));
        Assert.Contains("password is wrong", wrong.Failure);
        Assert.Null(wrong.Identity);
        Assert.Null(wrong.TextForClient);
        Assert.Empty(wrong.Answer);
    }

    [Fact]
    public void The_nonce_has_to_be_the_servers_or_that_of_an_old_librdkafka()
    {
        Assert.Null(Reply(nonce => nonce).Failure);
        Assert.NotNull(Reply(nonce => ScramClient.Nonce + nonce).Identity);
        Assert.Contains("another nonce", Reply(nonce => "x" + nonce).Failure);
        Assert.Contains("another nonce", Reply(nonce => ScramClient.Nonce + ScramClient.Nonce + nonce).Failure);
        Assert.Contains("another nonce", Reply(nonce => nonce + "x").Failure);
        Assert.Contains("another nonce", Reply(_ => "server").TextForClient);

        static SaslStep Reply(Func<string, string> change) =>
            new ScramClient(ScramMechanism.Sha256, "alice", "pw") { ChangeNonce = change }
                .LogIn(new ScramExchange(ScramMechanism.Sha256, "server"), Accounts.At(0));
    }

    [Theory]
    [InlineData("")]
    [InlineData(ScramClient.Nonce)]
    public void A_recorded_login_fails_on_another_connection(string prefix)
    {
        ScramClient client = new(ScramMechanism.Sha256, "alice", "pw") { ChangeNonce = nonce => prefix + nonce };
        ScramExchange recorded = new(ScramMechanism.Sha256, "server");
        byte[] last = client.Last(recorded.Next(client.First(), Accounts.At(0)).Answer);
        Assert.NotNull(recorded.Next(last, Accounts.At(0)).Identity);

        string text = Encoding.UTF8.GetString(last);
        Assert.Contains("another nonce", Replay(text).Failure);
        Assert.Contains("password is wrong", Replay(text.Replace("client1server,", "client1later,")).Failure);

        SaslStep Replay(string message)
        {
            ScramExchange later = new(ScramMechanism.Sha256, "later");
            later.Next(client.First(), Accounts.At(0));
            return later.Next(Encoding.UTF8.GetBytes(message), Accounts.At(0));
        }
    }

    [Fact]
    public void An_unknown_user_is_answered_like_a_known_one_and_always_with_the_same_salt()
    {
        string[] known = [.. Enumerable.Range(0, 2).Select(_ => First("alice", Accounts))];
        string[] unknown = [.. Enumerable.Range(0, 2).Select(_ => First("nobody", new TestUsers()))];
        Assert.Equal(known[0], known[1]);
        Assert.Equal(unknown[0], unknown[1]);
        Assert.NotEqual(unknown[0], First("somebody", Accounts));
        Assert.Matches("^r=client1server,s=[A-Za-z0-9+/]{32,36}=*,i=4096$", unknown[0]);
        Assert.Matches("^r=client1server,s=[A-Za-z0-9+/]{32,36}=*,i=4096$", known[0]);
        ScramClient client = new(ScramMechanism.Sha256, "nobody", "");
        Assert.Contains("unknown", client.LogIn(new ScramExchange(ScramMechanism.Sha256, "server"), Accounts.At(0)).Failure);

        static string First(string user, TestUsers users) =>
            Text(new ScramExchange(ScramMechanism.Sha256, "server").Next(Encoding.UTF8.GetBytes($"n,,n={user},r=client1"), users.At(0)));
    }

    [Theory]
    [InlineData("")]
    [InlineData("n,,n=alice")]
    [InlineData("n,,n=,r=x")]
    [InlineData("n,,n=alice,r=")]
    [InlineData("n,,n=al=ice,r=x")]
    [InlineData("n,,m=must,n=alice,r=x")]
    [InlineData("n,b=alice,n=alice,r=x")]
    [InlineData("p=tls-unique,,n=alice,r=x")]
    [InlineData("n,a=bob,n=alice,r=x")]
    [InlineData("\0\0\0")]
    public void A_first_message_that_is_not_valid_is_refused(string message) =>
        Assert.NotNull(new ScramExchange(ScramMechanism.Sha256, "server").Next(Encoding.UTF8.GetBytes(message), Accounts.At(0)).Failure);

    [Theory]
    [InlineData("")]
    [InlineData("c=biws,r=client1server")]
    [InlineData("c=biws,r=client1server,p=")]
    [InlineData("c=biws,r=client1server,p=!!!!")]
    [InlineData("c=biws,r=client1server,p=AAAA")]
    [InlineData("c=eSws,r=client1server,p=AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=")]
    [InlineData("r=client1server,c=biws,p=AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=")]
    [InlineData("c=biws,r=client1server,p=AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=")]
    public void A_last_message_that_is_not_valid_is_refused(string message)
    {
        ScramExchange exchange = new(ScramMechanism.Sha256, "server");
        Assert.Null(exchange.Next("n,,n=alice,r=client1"u8, Accounts.At(0)).Failure);
        SaslStep last = exchange.Next(Encoding.UTF8.GetBytes(message), Accounts.At(0));
        Assert.NotNull(last.Failure);
        Assert.Null(last.Identity);
    }

    [Fact]
    public void A_name_cannot_write_lines_into_the_log()
    {
        string name = "x\nuser 'admin' logged in" + new string('y', 100_000);
        string failure = new PlainExchange().Next(Encoding.UTF8.GetBytes($"\0{name}\0pw"), Accounts.At(0)).Failure!;
        Assert.StartsWith("user 'x?user 'admin'", failure);
        Assert.InRange(failure.Length, 100, 200);
    }

    [Fact]
    public void Bytes_that_are_no_text_are_refused() =>
        Assert.NotNull(new ScramExchange(ScramMechanism.Sha256, "server").Next([0xFF, 0xFE], Accounts.At(0)).Failure);

    [Fact]
    public void A_stored_token_whose_owner_is_no_user_does_not_log_in()
    {
        DelegationToken token = new("Process:self", "User:a", [], 0, 9, 9);
        MetadataImage image = MetadataImage.Empty.Apply(new TokenChanged("id1", token));
        ScramClient client = new(ScramMechanism.Sha512, "id1", Convert.ToBase64String(Users.TokenHmac("key", "id1"))) { IsToken = true };
        Users users = new(image.Security, new LoginKeys("cluster", "key"), nowMs: 0);
        Assert.NotNull(client.LogIn(new ScramExchange(ScramMechanism.Sha512, "server"), users).Failure);
    }

    [Fact]
    public void A_client_with_a_delegation_token_is_its_owner_until_the_token_expires()
    {
        TestUsers users = new();
        users.Add("id1", new DelegationToken("User:alice", "User:alice", [], 0, 1000, 500));
        string password = Convert.ToBase64String(Users.TokenHmac(TestUsers.TokenKey, "id1"));
        SaslStep last = LogIn(users, 500, password, isToken: true);
        Assert.Equal(new SaslIdentity(Principal.OfUser("alice"), 500, IsByToken: true), last.Identity);
        Assert.True(LogIn(users, 501, password, isToken: true) is { Failure: "token 'id1' has expired", TextForClient: null });
        Assert.NotNull(LogIn(users, 0, password + "x", isToken: true).Failure);
        Assert.NotNull(LogIn(users, 0, password, isToken: false).Failure);
        Assert.NotNull(LogIn(new TestUsers(), 0, password, isToken: true).Failure);

        static SaslStep LogIn(TestUsers users, long nowMs, string password, bool isToken) =>
            new ScramClient(ScramMechanism.Sha512, "id1", password) { IsToken = isToken }
                .LogIn(new ScramExchange(ScramMechanism.Sha512, "server"), users.At(nowMs));
    }

    [Fact]
    public void Only_the_log_tells_of_a_wrong_mechanism_or_a_missing_key_for_tokens()
    {
        ScramClient alice = new(ScramMechanism.Sha512, "alice", "pw");
        SaslStep step = alice.LogIn(new ScramExchange(ScramMechanism.Sha512, "server"), Accounts.At(0));
        Assert.Equal("user 'alice' has a password only for SCRAM-SHA-256", step.Failure);
        Assert.Null(step.TextForClient);

        ScramClient program = new(ScramMechanism.Sha512, "id1", "pw") { IsToken = true };
        Users keyless = new(MetadataImage.Empty.Security, new LoginKeys("cluster"), nowMs: 0);
        step = program.LogIn(new ScramExchange(ScramMechanism.Sha512, "server"), keyless);
        Assert.Contains("this node has no delegation.token.secret.key", step.Failure);
        Assert.Null(step.TextForClient);
    }

    [Fact]
    public void A_user_of_either_mechanism_can_log_in_with_PLAIN()
    {
        Assert.Equal(Principal.OfUser("alice"), Plain("\0alice\0pw").Identity?.Principal); // Alice has only a credential of SHA-256.
        Assert.Equal(Principal.OfUser("bob"), Plain("bob\0bob\0bobs").Identity?.Principal); // Bob has only one of SHA-512.
        foreach (string wrong in new[] { "\0alice\0PW", "\0nobody\0pw", "\0nobody\0" })
            Assert.Null(Plain(wrong).Identity);
        Assert.Equal(Plain("\0nobody\0pw").TextForClient, Plain("\0alice\0PW").TextForClient);
        Assert.Contains("username not specified", Plain("\0\0pw").TextForClient);
        Assert.Contains("authorization id", Plain("bob\0alice\0pw").TextForClient);
        Assert.Contains("expected 3 tokens, got 2", Plain("alice\0pw").TextForClient);

        static SaslStep Plain(string token) => new PlainExchange().Next(Encoding.UTF8.GetBytes(token), Accounts.At(0));
    }

    [Fact]
    public void A_salted_password_makes_the_same_credential_as_the_password()
    {
        byte[] salt = "salt"u8.ToArray();
        byte[] salted = System.Security.Cryptography.Rfc2898DeriveBytes.Pbkdf2(
            "pw", salt, 5000, System.Security.Cryptography.HashAlgorithmName.SHA512, 64);
        ScramCredential credential = Scram.CredentialOf(ScramMechanism.Sha512, "pw", salt, 5000);
        Assert.Equal(credential, Scram.CredentialOf(ScramMechanism.Sha512, salted, salt, 5000));
        Assert.True(Scram.IsPassword(ScramMechanism.Sha512, credential, "pw"));
        Assert.False(Scram.IsPassword(ScramMechanism.Sha512, credential, "pW"));
        Assert.Equal("SCRAM credential with 5000 iterations", credential.ToString());
    }

    [Fact]
    public void Random_texts_have_the_form_of_Kafkas()
    {
        Assert.Equal("0", Scram.TextOf(new byte[17]));
        Assert.Equal(System.Numerics.BigInteger.Pow(2, 130) - 1, Value(Scram.TextOf(Enumerable.Repeat((byte)0xFF, 32).ToArray())));

        static System.Numerics.BigInteger Value(string text) =>
            text.Aggregate(System.Numerics.BigInteger.Zero, (sum, digit) => sum * 36 + (digit <= '9' ? digit - '0' : digit - 'a' + 10));
    }

    private static string Text(SaslStep step)
    {
        Assert.Null(step.Failure);
        return Encoding.UTF8.GetString(step.Answer);
    }
}
