using System.Text;

namespace Chronik.Cli.Tests;

public sealed class PasswordsTests
{
    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    public void A_file_may_have_a_byte_order_mark_and_a_line_end(string encoding) =>
        Assert.Equal("pä ss ", Read(Encoding.GetEncoding(encoding).GetBytes("\uFEFFpä ss \r\n"), "-"));

    [Theory]
    [InlineData("iso-8859-1", "päss", "not UTF-8")]
    [InlineData("utf-16", "pass", "zero bytes")]
    public void A_file_in_another_encoding_is_refused(string encoding, string password, string cause)
    {
        byte[] file = Encoding.GetEncoding(encoding).GetBytes(password);
        Assert.Contains(cause, Assert.Throws<CommandException>(() => Read(file, "-")).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_new_password_is_typed_twice() => Assert.Equal("tea", Read("tea\ntea\n"u8.ToArray(), file: null));

    [Theory]
    [InlineData("tea\nmilk\n", null, "the two passwords differ")]
    [InlineData("tea\nmilk\n", "-", "--password-file -: has several lines; a password has one")]
    [InlineData("\n", "-", "the password is empty")]
    public void A_doubtful_password_is_refused(string input, string? file, string message) =>
        Assert.Equal(message, Assert.Throws<CommandException>(() => Read(Encoding.UTF8.GetBytes(input), file)).Message);

    private static string Read(byte[] input, string? file)
    {
        using Terminal terminal = new(new MemoryStream(input), Stream.Null, new StringWriter())
        {
            IsInputTyped = true,
            AreErrorsSeen = true,
        };
        return Passwords.Read(terminal, "anna", file, isNew: true);
    }
}
