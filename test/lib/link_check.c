/* A program that is only there to be linked: see katena_check_doors. */
int main(void)
{
    return 0;
}
