/*
 * See deferred.h. A stub jumps to the address in its function's entry, and has that entry in the register that
 * the ABI leaves to linkers. At first the address is that of first_call, which keeps all registers that may hold
 * arguments while deferred__bind finds the right one.
 */
    .text

#if defined(__x86_64__)

.macro jump_by entry
    lea \entry(%rip), %r11
    jmp *(%r11)
.endm

first_call:
    .cfi_startproc
    .irp r, rdi, rsi, rdx, rcx, r8, r9, rax
    push %\r
    .cfi_adjust_cfa_offset 8
    .endr
    sub $128, %rsp
    .cfi_adjust_cfa_offset 128
    .irp n, 0, 1, 2, 3, 4, 5, 6, 7
    movups %xmm\n, 16 * \n(%rsp)
    .endr
    mov %r11, %rdi
    call deferred__bind@PLT
    mov %rax, %r11
    .irp n, 0, 1, 2, 3, 4, 5, 6, 7
    movups 16 * \n(%rsp), %xmm\n
    .endr
    add $128, %rsp
    .cfi_adjust_cfa_offset -128
    .irp r, rax, r9, r8, rcx, rdx, rsi, rdi
    pop %\r
    .cfi_adjust_cfa_offset -8
    .endr
    jmp *%r11
    .cfi_endproc

#elif defined(__aarch64__)

.macro jump_by entry
    adrp x16, \entry
    add x16, x16, :lo12:\entry
    ldar x17, [x16]
    br x17
.endm

.macro arguments move
    \move x0, x1, [sp, 16]
    \move x2, x3, [sp, 32]
    \move x4, x5, [sp, 48]
    \move x6, x7, [sp, 64]
    \move x8, x9, [sp, 80]
    \move q0, q1, [sp, 96]
    \move q2, q3, [sp, 128]
    \move q4, q5, [sp, 160]
    \move q6, q7, [sp, 192]
.endm

    .balign 4
first_call:
    .cfi_startproc
    stp x29, x30, [sp, -224]!
    .cfi_def_cfa_offset 224
    .cfi_offset x29, -224
    .cfi_offset x30, -216
    mov x29, sp
    arguments stp
    mov x0, x16
    bl deferred__bind
    mov x17, x0
    arguments ldp
    ldp x29, x30, [sp], 224
    .cfi_def_cfa_offset 0
    .cfi_restore x29
    .cfi_restore x30
    br x17
    .cfi_endproc

#endif

/* Hidden, or libraries would call the stub in the place of their own function. */
.macro deferred library, name, version
    .text
    .globl \name
    .hidden \name
    .type \name, %function
\name:
    jump_by .Lentry_\name
    .size \name, . - \name

    .section .rodata.str1.1, "aMS", %progbits, 1
.Llibrary_\name: .asciz "\library"
.Lname_\name: .asciz "\name"
.Lversion_\name: .asciz "\version"

    .data
.Lentry_\name: .dc.a first_call, .Llibrary_\name, .Lname_\name, .Lversion_\name
.endm

    .data
    .balign 8
    .globl deferred_functions
deferred_functions:
#include "deferred_functions.inc"
    .dc.a 0, 0, 0, 0

    .section .note.GNU-stack, "", %progbits
